// The history to which a cluster writes its backup. A restore sets it in the new metadata.

import type { ConfigRecord, MetadataImage } from '../../metadata/index.ts'
import { firstHistory } from './names.ts'

/** A config of a broker resource that no request can name. */
const resourceName = 'backup'

export function historyRecord(history: string): ConfigRecord {
  return { kind: 'config', resourceType: 'broker', resourceName, name: 'history', value: history }
}

export function historyOf({ configs }: MetadataImage): string {
  return configs.of('broker', resourceName).get('history') ?? firstHistory
}
