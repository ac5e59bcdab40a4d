// npm run build: builds the packages in dist/ and prints the commands that install them.

import { join, relative } from 'node:path'
import { buildRelease } from './release.ts'
import { repositoryRoot } from './repository.ts'

const { klamm, client } = await buildRelease(join(repositoryRoot, 'dist'))
const shown = (path: string): string => `./${relative(process.cwd(), path)}`
console.log(`npm install ${shown(client)}   # the client alone`)
console.log(`npm install ${shown(klamm)}   # the library and the command`)
