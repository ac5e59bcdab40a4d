// Kafka's `ssl.*` configs as options of Node's TLS, for brokers and the command line. Import it
// dynamically: the libraries that read key stores take tens of ms to load.

export { negotiationOptions } from './negotiation.ts'
export {
  identityOptions,
  maxStoreBytes,
  type SslConfig,
  storeTypeWarnings,
  trustOptions,
} from './stores.ts'
