// @klamm/msk: serves the Amazon MSK API, backed by provisioned Klamm clusters.

export { type MskOptions, type MskServer, startMsk } from './start-msk.ts'
