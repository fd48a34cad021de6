// A 4×2 pixel image in each format that the chat can display, generated with libvips.

export const PICTURES = {
  /** A transparent image. */
  png: Buffer.from(
    "iVBORw0KGgoAAAANSUhEUgAAAAQAAAACCAYAAAB/qH1jAAAACXBIWXMAAAPoAAAD6AG1e1JrAAAAC0lEQVQImWNgIAQAACIAAUazuGwAAAAASUVORK5CYII=",
    "base64",
  ),
  /** A black image, stored sideways with an EXIF orientation tag that rotates it. */
  jpeg: Buffer.from(
    "/9j/4QC8RXhpZgAASUkqAAgAAAAGABIBAwABAAAABgAAABoBBQABAAAAVgAAABsBBQABAAAAXgAAACgBAwABAAAAAgAAABMCAwABAAAAAQAAAGmHBAABAAAAZgAAAAAAAAA4YwAA6AMAADhjAADoAwAABgAAkAcABAAAADAyMTABkQcABAAAAAECAwAAoAcABAAAADAxMDABoAMAAQAAAP//AAACoAQAAQAAAAIAAAADoAQAAQAAAAQAAAAAAAAA/9sAQwD//////////////////////////////////////////////////////////////////////////////////////9sAQwH//////////////////////////////////////////////////////////////////////////////////////8AAEQgABAACAwEiAAIRAQMRAf/EABUAAQEAAAAAAAAAAAAAAAAAAAAD/8QAFBABAAAAAAAAAAAAAAAAAAAAAP/EABQBAQAAAAAAAAAAAAAAAAAAAAD/xAAUEQEAAAAAAAAAAAAAAAAAAAAA/9oADAMBAAIRAxEAPwCYAP/Z",
    "base64",
  ),
  /** An animation with a red frame followed by a blue one. */
  gif: Buffer.from(
    "R0lGODlhBAACAIAAAExpcf8AACH/C05FVFNDQVBFMi4wAwEAAAAh+QQFAgAAACwAAAAABAACAAACA4xvBQAh+QQFcBcAACwAAAAABAACAIBMaXEAAP8CA4xvBQA7",
    "base64",
  ),
  /** An animation with a red frame followed by a blue one. */
  webp: Buffer.from(
    "UklGRoQAAABXRUJQVlA4WAoAAAACAAAAAwAAAQAAQU5JTQYAAAD/////AABBTk1GKAAAAAAAAAAAAAMAAAEAABQAAAJWUDhMDwAAAC8DQAAABxD9j/4HIqL/AQBBTk1GKAAAAAAAAAAAAAMAAAEAAGDqAABWUDhMDwAAAC8DQAAABxDR//4HIqL/AQA=",
    "base64",
  ),
};
