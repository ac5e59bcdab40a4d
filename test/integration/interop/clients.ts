// The clients of the interop suite, keyed by their names on the command line.

import type { InteropClient } from './client.ts'
import { openKafkaJs } from './kafkajs.ts'
import { openKcat } from './kcat.ts'
import { openKlamm } from './klamm.ts'
import { openPlatformatic } from './platformatic.ts'

type OpenClient = (brokers: readonly string[]) => InteropClient

export const clients: ReadonlyMap<string, OpenClient> = new Map([
  ['klamm', openKlamm],
  ['kafkajs', openKafkaJs],
  ['platformatic', openPlatformatic],
  ['kcat', openKcat],
])
