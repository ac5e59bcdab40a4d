// `npm run bench -- client`: runs the same loads alternately on this client, KafkaJS and
// @platformatic/kafka.

import { loads } from './load.ts'
import { runMatrix } from './matrix.ts'
import { clientTable, summaryOf } from './report.ts'

export interface ClientBenchOptions {
  readonly quick: boolean
  readonly json: boolean
  /** Comma-separated bootstrap servers. Default: a Klamm broker started for the run. */
  readonly brokers?: string | undefined
}

const thoroughRounds = 11
const quickRounds = 3

/** Runs the loads whose names start with one of `names`, or all if it is empty. */
export async function benchClients(
  names: readonly string[],
  { quick, json, brokers }: ClientBenchOptions,
): Promise<void> {
  const chosen = loads.filter(
    ({ name }) => names.length === 0 || names.some(begin => name.startsWith(begin)),
  )
  if (chosen.length === 0) {
    console.error(`unknown load; the loads are ${loads.map(({ name }) => name).join(', ')}`)
    process.exit(2)
  }
  const results = await runMatrix({
    rounds: quick ? quickRounds : thoroughRounds,
    loads: chosen,
    brokers: brokers?.split(','),
    onLoad: ({ name }) => console.error(name),
  })
  const summaries = results.map(summaryOf)
  console.log(json ? JSON.stringify(summaries, undefined, 2) : `\n${clientTable(summaries)}`)
}
