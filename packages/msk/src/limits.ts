// The limits of the MSK API. docs/msk.md lists those that users can reach.

/**
 * The maximum size of a request body, in bytes. The largest valid request contains a configuration
 * in base64.
 */
export const maxBodyBytes = 256 * 1024

/** Open connections to the API. With `maxBodyBytes`, this bounds the memory for requests. */
export const maxConnections = 256

/** The time for a client to send a whole request, in ms. */
export const requestTimeoutMs = 30_000

/** Clusters per server. Each one is at least three processes. */
export const maxClusters = 20

/** Brokers per cluster, as on MSK with ZooKeeper. */
export const maxBrokers = 30

/** The size of a volume, in GiB, as on MSK. */
export const maxVolumeGiB = 16_384

/** Operations kept per cluster; older ones are dropped. */
export const maxOperations = 100

/** Configurations per server, as on MSK. */
export const maxConfigurations = 100

/** Revisions per configuration. */
export const maxRevisions = 100

/**
 * The maximum total length of all configuration revisions, in base64 characters. It is limited
 * because each change rewrites the whole state file.
 */
export const maxPropertiesChars = 4 * 1024 * 1024

/** Tags per resource, as on AWS. */
export const maxTags = 50

/**
 * The maximum number of SCRAM secrets per cluster. It is limited because the provisioner hashes
 * every password on each `apply`.
 */
export const maxSecrets = 100

/** Items per page, which is also the default. */
export const maxPageItems = 100
