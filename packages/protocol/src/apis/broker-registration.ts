// BrokerRegistration (key 62): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int16,
  int32,
  int64,
  type Message,
  nullableString,
  string,
  uint16,
  uuid,
} from '../schema.ts'

/**
 * Registers a broker with the controller at startup (KIP-631).
 *
 * v1 adds isMigratingZkBroker (KIP-866), v2 adds logDirs (KIP-858), v3 adds previousBrokerEpoch
 * (KIP-966), v4 allows features whose minimum version is 0 (KIP-1022).
 */
export const BrokerRegistration = apiSchema({
  name: 'BrokerRegistration',
  versions: [0, 4],
  request: {
    brokerId: int32(),
    clusterId: string(),
    /** Generated each time the broker process starts. */
    incarnationId: uuid(),
    listeners: array({
      name: string(),
      host: string(),
      port: uint16(),
      /** 0: plaintext; 1: TLS; 2: SASL without TLS; 3: SASL over TLS. */
      securityProtocol: int16(),
    }),
    features: array({
      name: string(),
      minSupportedVersion: int16(),
      maxSupportedVersion: int16(),
    }),
    rack: nullableString(),
    isMigratingZkBroker: bool({ since: 1 }),
    logDirs: array(uuid(), { since: 2 }),
    /** The broker's epoch at its last clean shutdown; -1 if there was no clean shutdown. */
    previousBrokerEpoch: int64({ since: 3, default: -1 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** -1 on error. */
    brokerEpoch: int64({ default: -1 }),
  },
})

export interface BrokerRegistrationRequest extends Message<typeof BrokerRegistration.request> {}
