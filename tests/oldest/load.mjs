/**
 * Imports the oldest supported version of a package, as pinned in this folder's `package.json`.
 * @param {string} name
 */
export const loadOldest = (name) => import(name);
