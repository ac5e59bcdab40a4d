// The suite takes too long for CI, so this notices when a page no longer has the text that it uses.

import { stripTypeScriptTypes } from 'node:module'
import { expect, test } from 'vitest'
import { examplePrograms } from './examples.ts'
import { guidePrograms } from './guides.ts'
import { partitionPrograms } from './partitions.ts'

const programs = Object.entries({ ...partitionPrograms, ...guidePrograms, ...examplePrograms })

test.for(programs)('the program %s can be made from its page or example', ([, { files }]) => {
  expect(files).toHaveProperty(['main.ts'])
  for (const code of Object.values(files)) expect(() => stripTypeScriptTypes(code)).not.toThrow()
})
