// The history to which a cluster writes its backup. A restore sets it in the new metadata.

import type { ConfigRecord, MetadataImage } from '../../metadata/index.ts'
import { firstHistory } from './names.ts'

/**
 * It is stored as a config of a broker resource that no request can name: that needs no new kind of
 * record, and no user can change it.
 */
const resourceName = 'backup'

export function historyRecord(history: string): ConfigRecord {
  return { kind: 'config', resourceType: 'broker', resourceName, name: 'history', value: history }
}

export function historyOf({ configs }: MetadataImage): string {
  return configs.of('broker', resourceName).get('history') ?? firstHistory
}
