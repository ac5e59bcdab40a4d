// Reads programs and variables from the manual's own text.

import { parseEnv } from 'node:util'
import { present } from '@klamm/base'
import { readFile } from '../../../../scripts/repository.ts'

/** Texts by their paths. */
export type Files = Readonly<Record<string, string>>

export const guide = 'docs/run/service.md'
export const frameworksPage = 'docs/start/frameworks.md'

function sectionOf(page: string, heading: string): string {
  const section = readFile(page)
    .split('\n## ')
    .find(each => each.startsWith(`${heading}\n`))
  return present(section, `the section "${heading}" of ${page}`)
}

/** The blocks of code whose first line is a comment with a path. */
export function filesIn(page: string, heading: string): Files {
  const blocks = sectionOf(page, heading).matchAll(/```[jt]s\n\/\/ (\S+)\n(.*?)```/gs)
  return Object.fromEntries(blocks.map(([, path, text]) => [path, text]))
}

/** The block of code that begins with `start`. */
export function blockIn(page: string, heading: string, start: string): string {
  const blocks = sectionOf(page, heading).matchAll(/```[jt]s\n(.*?)```/gs)
  const found = blocks.find(([, text]) => text?.startsWith(start))
  return present(found?.[1], `a block that begins with ${start} in ${page}`)
}

export function variablesIn(page: string, heading: string): NodeJS.Dict<string> {
  return parseEnv(/```sh\n(.*?)```/s.exec(sectionOf(page, heading))?.[1] ?? '')
}
