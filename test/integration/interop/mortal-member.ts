// Runs a group member in its own process, so that it can be killed. It leaves the group gracefully
// on SIGTERM. Usage: `node mortal-member.ts CLIENT BROKERS GROUP TOPIC ASSIGNOR`.

import type { MemberReport } from './mortal.ts'

/** Each client is loaded on demand: loading all of them takes longer than the member's work. */
const loaders = new Map([
  ['klamm', async () => (await import('./klamm.ts')).openKlamm],
  ['kafkajs', async () => (await import('./kafkajs.ts')).openKafkaJs],
  ['platformatic', async () => (await import('./platformatic.ts')).openPlatformatic],
])

const [name = '', brokers = '', groupId = '', topic = '', assignor = ''] = process.argv.slice(2)
const open = await loaders.get(name)?.()
if (open === undefined) throw new Error(`unknown client: ${name}`)
const member = await open(brokers.split(',')).join(groupId, topic, assignor)
process.once('SIGTERM', () => void member.leave().then(() => process.exit()))
let toldOwned = ''
let toldCount = 0
setInterval(() => {
  const report: MemberReport = { owned: member.owned(), seen: member.seen.slice(toldCount) }
  if (`${report.owned}` === toldOwned && report.seen.length === 0) return
  process.stdout.write(`${JSON.stringify(report)}\n`)
  toldOwned = `${report.owned}`
  toldCount += report.seen.length
}, 50)
