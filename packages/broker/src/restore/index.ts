// The entry point `@klamm/broker/restore`.

export { holdsData } from './broker-disk.ts'
export { RestoreError, type WantedPoint } from './core/choice.ts'
export { originalBrokers } from './core/restored-metadata.ts'
export { listBackup, noBackup } from './listing.ts'
export { restore } from './restore.ts'
export { type OnProgress, RestorePoint } from './restore-point.ts'
