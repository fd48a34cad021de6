// The parts of React DOM that the demo imports. The client declares React itself; see `files` in www/tsconfig.json.

declare module "react-dom" {
  export function flushSync(update: () => void): void;
}

declare module "react-dom/client" {
  export function createRoot(container: Element): { render(node: import("react").ReactNode): void; unmount(): void };
}
