#!/usr/bin/env node
// The `klamm` command of the root package: the source in a checkout (`npx klamm`), and the built
// command in an installation from git, which has no source.

const { existsSync } = require('node:fs')
const { join } = require('node:path')
const { pathToFileURL } = require('node:url')

const source = join(__dirname, '..', 'packages', 'cli', 'src', 'main.ts')
if (existsSync(source)) void import(pathToFileURL(source))
else require('../dist/klamm/klamm.js')
