// Declares the module that `verify_page_module.mjs` generates when a release is packed, so that type checking works
// without a release.

declare module "#verify-page" {
  const html: string;
  export default html;
}
