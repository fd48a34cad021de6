// `verify_module.mjs` writes this module when a release is packed. This file lets the type check run without one.

declare module "#verify-page" {
  const html: string;
  export default html;
}
