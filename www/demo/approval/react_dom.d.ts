// The part of React DOM that card.ts imports. The client declares React itself; see `files` in www/tsconfig.json.

declare module "react-dom/client" {
  export function createRoot(container: Element): { render(node: import("react").ReactNode): void };
}
