// Dynamic-only broker configs: they cannot be set at start, and DescribeConfigs lists them only
// when they are set.

import type { ConfigTable } from '../definition.ts'

const maxInt64 = '9223372036854775807'

export const throttleConfigs = {
  'follower.replication.throttled.rate': {
    type: 'long',
    default: maxInt64,
    min: 0,
    update: 'clusterWide',
    doc: 'Bytes per second that throttled followers on the broker may fetch.',
  },
  'leader.replication.throttled.rate': {
    type: 'long',
    default: maxInt64,
    min: 0,
    update: 'clusterWide',
    doc: 'Bytes per second that throttled leaders on the broker may send.',
  },
  'replica.alter.log.dirs.io.max.bytes.per.second': {
    type: 'long',
    default: maxInt64,
    min: 0,
    ignored: true,
    update: 'storedOnly',
  },
} as const satisfies ConfigTable
