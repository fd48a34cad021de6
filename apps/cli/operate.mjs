#!/usr/bin/env node
// The operator's command line, which `cargo xtask operate` starts. It needs only Node. Start at `operate/commands.mjs`.

import { main } from "./operate/main.mjs";

process.exitCode = await main("cargo xtask operate", process.argv.slice(2));
