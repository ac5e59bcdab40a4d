// Formats the stored results as pages.

import { tableOf } from '../comparison.ts'
import { ratesTable } from '../queues/rates-page.ts'
import { type Part, pageTitles, parts } from './parts.ts'
import { keyOf, type Origin, type Results, type Stored } from './stored.ts'

const legend = `Written by [\`npm run bench -- publish\`](README.md#the-published-run).
The best figure is bold, unless it leads by under 5 % or the rounds disagree.
In brackets: the range of Klamm's figure divided by that one, by round.`

const mixed = '**The published results are from different builds or machines.**'

/** By file name. Each section names its build unless all parts have the same. */
export function pagesOf(results: Results): Map<string, string> {
  const all = [...results.values()]
  const shared = new Set(all.map(keyOf)).size === 1 ? all[0] : undefined
  return new Map(
    Object.entries(pageTitles).map(([page, title]) => {
      const sections = parts
        .filter(part => part.page === page)
        .flatMap(part => [
          `## ${part.heading}`,
          ...sectionOf(part, results.get(part.name), !shared),
        ])
      const paragraphs = [`# ${title}`, legend, shared ? originText(shared) : mixed, ...sections]
      return [page, `${paragraphs.join('\n\n')}\n`]
    }),
  )
}

function sectionOf(part: Part, stored: Stored | undefined, namesOrigin: boolean): string[] {
  if (stored === undefined) return ['Not measured.']
  const { versions, date, command, lines, curves, caveats = [] } = stored
  const about = [
    ...(namesOrigin ? [originText(stored)] : []),
    `${versions.join(', ')}; ${date}. [Method](README.md#${part.method}).`,
    ...caveats,
  ]
  const figures = curves
    ? ['![The latency of add against the rate](rates.svg)', ratesTable(curves)]
    : [tableOf(lines)]
  return [about.join('\n'), `    npm run bench -- ${command}`, ...figures]
}

function originText({ build, machine }: Origin): string {
  return `Klamm ${build} on ${machine}.`
}
