// npm run build: builds the release package and prints the command that installs it.

import { relative } from 'node:path'
import { buildRelease } from './release.ts'

const path = await buildRelease()
console.log(`npm install --global ${relative(process.cwd(), path)}`)
