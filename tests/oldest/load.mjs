/** Imports a package in the version that this folder pins. @param {string} name */
export const loadOldest = (name) => import(name);
