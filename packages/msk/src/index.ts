// @klamm/msk: the API of Amazon MSK in front of provisioned clusters.

export { type MskOptions, type MskServer, startMsk } from './start-msk.ts'
