// Explains why Klamm rejects certain Kafka configs, and what a user can do in place of each.
// Ignoring these configs would be dangerous: the user would rely on a security setting or a storage
// location that is not actually in use
// (docs/internals/design/controller.md#configs-without-effect).

import type { Rejection } from './definition.ts'

const common = 'org.apache.kafka.common.security'
const noJava = 'Klamm does not load Java classes'

const interBroker =
  'brokers communicate over their own peer connections, not through a client listener. ' +
  'For a cluster on several hosts, set peers and peers.tls in the broker file'

const authentication = `${noJava}. Create users with "klamm user create", or verify tokens with sasl.oauthbearer.jwks.endpoint.url`

const tls = 'TLS is provided by Node.js. Use ssl.enabled.protocols and ssl.cipher.suites'

export const rejections = {
  dataLocation: {
    instead:
      'a broker has one data directory. Set it with the dataDirectory option of startCluster, ' +
      'the --data flag of "klamm up", the "data" setting in the YAML file of "klamm broker", ' +
      'or the --home flag of "klamm provision"',
  },
  cordon: {
    instead: 'a broker has one data directory. Use max.partitions to limit replicas per broker',
    allowed: [''],
  },
  rack: {
    instead:
      'the rack of a broker is its zone. Set the zone with the zones option of startCluster, ' +
      'the --zones flag of "klamm up", the zone key in the broker file, ' +
      'or network.subnets for "klamm provision"',
  },
  quorum: {
    instead:
      'Klamm chooses the voters automatically. ' +
      'For a cluster on several hosts, set voters and peers in the broker file',
  },
  controllerListener: { instead: interBroker },
  interBroker: { instead: interBroker, allowed: ['PLAINTEXT'] },
  interBrokerMechanism: { instead: interBroker, allowed: ['GSSAPI'] },
  policy: {
    instead: `${noJava}. Restrict these requests with ACLs (authorizer.class.name)`,
    allowed: [''],
  },
  quotaCallback: {
    instead: `${noJava}. Set quotas with the command "klamm quota set"`,
    allowed: [''],
  },
  configProviders: {
    instead: 'placeholders in values are not resolved. Pass the values themselves',
    allowed: [''],
  },
  principalBuilder: {
    instead: `${noJava}. Use ssl.principal.mapping.rules or sasl.oauthbearer.sub.claim.name`,
    allowed: ['', `${common}.authenticator.DefaultKafkaPrincipalBuilder`],
  },
  serverCallback: {
    instead: authentication,
    allowed: [
      '',
      `${common}.scram.internals.ScramServerCallbackHandler`,
      `${common}.oauthbearer.OAuthBearerValidatorCallbackHandler`,
    ],
  },
  login: { instead: authentication, allowed: [''] },
  jwtValidator: {
    instead: `${noJava}. Use sasl.oauthbearer.expected.issuer and sasl.oauthbearer.expected.audience`,
    allowed: [
      '',
      `${common}.oauthbearer.DefaultJwtValidator`,
      `${common}.oauthbearer.BrokerJwtValidator`,
    ],
  },
  jaas: {
    instead:
      'users and login modules are not read from JAAS. Create users with the users option, the --users flag or "klamm user create"',
    // Reject a JAAS entry only if it defines users, sets an `unsecuredValidator` option or names a
    // custom login module. Other entries must be accepted, because Kafka requires an entry for each
    // SASL mechanism.
    onlyIf:
      /\buser_|\bunsecuredValidator|(?:^|;)\s*(?!org\.apache\.kafka\.common\.security\.)[^\s;]/,
  },
  tlsEngine: { instead: tls, allowed: ['', `${common}.ssl.DefaultSslEngineFactory`] },
  tlsProvider: { instead: tls, allowed: [''] },
} as const satisfies Readonly<Record<string, Rejection>>
