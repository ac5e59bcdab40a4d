// The broker's resource limits, each with its unit and reason. No input from a peer or client can
// make a queue, a buffer or a wait exceed them. The limits that follow from the broker's memory
// budget are in config/memory-limits.ts.

/**
 * Upper bound on socket.request.max.bytes, fetch.max.bytes and replica.fetch.*.bytes: any accepted
 * batch must fit into one inter-broker frame, together with the rest of the fetch response.
 */
export const maxConfiguredFrameBytes = 200 * 1024 * 1024

/**
 * The maximum size of a frame sent between brokers, in bytes. The largest frames are fetch
 * responses that contain large batches from many partitions.
 */
export const maxPeerFrameBytes = 256 * 1024 * 1024

/** Maximum in-flight requests per connection. Beyond this, reading from the socket is paused. */
export const maxRequestsInFlightPerConnection = 128

/**
 * The number of request bytes that a connection may hold even when the broker's request memory is
 * exhausted. Most requests are smaller than this, so they never have to wait for large requests to
 * free memory.
 */
export const freeRequestBytesPerConnection = 64 * 1024

/**
 * When a request arrives in pieces, the broker preallocates one buffer for the whole request. This
 * avoids joining the pieces later. These values limit such buffers. `each` is per request, and is
 * twice the producers' default maximum request size. `all` is the total for all clients.
 */
export const preallocatedRequestBytes = { each: 2 * 1024 * 1024, all: 16 * 1024 * 1024 } as const

/**
 * Time spent on client requests per event loop iteration, in ms, before yielding to heartbeats,
 * followers and other clients. A single longer request is not interrupted.
 */
export const clientTimeSliceMs = 5

/**
 * Maximum total bytes of pending client requests that one broker has forwarded to the controller.
 */
export const maxForwardedBytes = 64 * 1024 * 1024

/**
 * The maximum total size of the requests in progress on one connection, in bytes. Beyond this,
 * reading from the socket is paused.
 */
export const maxRequestBytesInFlightPerConnection = 64 * 1024 * 1024

/**
 * The maximum total size of the requests in progress on one connection between brokers, in bytes.
 * Beyond this, the receiver stops reading from the connection.
 *
 * This is a last resort, because it also blocks Raft messages, and the requests in progress may be
 * waiting for those messages. Normally the sender stays below this limit, because it enforces
 * `maxPeerRequestsInFlight` and `maxForwardedBytes`.
 */
export const maxPeerRequestBytesInFlight = 256 * 1024 * 1024

/**
 * The maximum bytes of responses queued on one connection, either because the client reads slowly
 * or because an earlier request is still pending. Beyond this, the broker stops reading the
 * connection's requests until the client has received its responses.
 */
export const maxResponseBytesQueuedPerConnection = 32 * 1024 * 1024

/** Maximum open connections on one broker's client listeners, regardless of max.connections. */
export const maxConnections = 20_000

/** How long a new connection of a client may take to send its first request, in ms. */
export const firstRequestTimeoutMs = 30_000

/** How long a client may take from connecting to completing authentication, in ms. */
export const authenticationTimeoutMs = 10_000

/**
 * How long a client may leave responses unread while other clients wait for memory, in ms. A
 * consumer that is busy for longer has to reconnect.
 */
export const stalledReaderMs = 10_000

/** Maximum pending requests to one other broker. */
export const maxPeerRequestsInFlight = 10_000

/**
 * The maximum bytes queued for sending to one other broker. Further messages are dropped, as if the
 * connection had been lost.
 */
export const maxPeerBytesQueued = 256 * 1024 * 1024

/**
 * Timeouts for a broker that sends nothing while we wait for its response, in ms. After
 * `peerSilenceMs`, we ping the broker. After `peerDeadMs`, we consider it dead. Without these
 * timeouts, a broken network link would go unnoticed for minutes. An idle fetch is answered after
 * 3 s, and needs no ping.
 */
export const peerSilenceMs = 3_500
export const peerDeadMs = 10_000

/** How long connecting to another broker may take, in ms. */
export const peerConnectTimeoutMs = 3_000

/**
 * Limits how much record processing runs on the event loop. Further work runs in a worker thread.
 * The unit is decompressed bytes, and 4 MiB take about 10 ms.
 * - `perTask` limits the work on one batch.
 * - `perIteration` limits the work for all requests in one event loop iteration.
 */
export const inlineRecordBytes = {
  perTask: 4 * 1024 * 1024,
  perIteration: 8 * 1024 * 1024,
  /**
   * When fewer than this many bytes of `perIteration` remain, the broker starts a timer that resets
   * the budget. The threshold avoids starting a timer in every iteration under light traffic.
   */
  refillBelow: 7 * 1024 * 1024,
} as const

/**
 * The number of bytes that every request may decompress. Large requests get an extra allowance,
 * which `decompressionCredit` defines. If a request reaches its limit, its remaining partitions get
 * a retriable error.
 */
export const maxDecompressedBytesPerRequest = 256 * 1024 * 1024

/**
 * The number of bytes that a request may decompress in addition to
 * `maxDecompressedBytesPerRequest`. This allowance grows with the request, so that legitimate large
 * requests succeed.
 * - A Produce request gets `perRequestByte` bytes for each byte of its own size.
 * - A ListOffsets request gets `perPartition` bytes for each partition that it lists.
 */
export const decompressionCredit = { perRequestByte: 32, perPartition: 1024 * 1024 } as const

/**
 * Time limit for decompressing, validating or searching the records of one request, in ms. Once the
 * limit is reached, no further batch is started, and the client retries the remaining partitions.
 */
export const maxRecordWorkMs = 30_000

/** The memory that a produced batch uses, besides its own bytes, while it waits for validation. */
export const queuedBatchOverheadBytes = 2 * 1024

/**
 * How long a transactional write waits for the transaction coordinator to verify that the partition
 * belongs to the transaction, in ms.
 */
export const verificationTimeoutMs = 5_000

/**
 * The maximum number of transactional writes on one broker that wait for verification by a
 * transaction coordinator; further writes get a retriable error. The limit is lower than
 * `maxPeerRequestsInFlight`, so that verification requests cannot crowd out replication.
 */
export const maxPendingVerifications = 8_000

/**
 * Transaction verification may reject a batch with a retriable error. The broker then remembers the
 * lowest rejected sequence number for each partition, producer id and epoch. This is the maximum
 * number of such entries on one broker. Each entry uses 150 bytes.
 */
export const maxRejectedSequences = 10_000

/**
 * How long a WriteTxnMarkers request waits for its markers to be committed, in ms. After this
 * timeout, the transaction coordinator sends the request again.
 */
export const markerTimeoutMs = 4_000

/**
 * The maximum number of corrected timestamps that a leader caches per partition, at about 50 bytes
 * each. A lookup by timestamp may find that the max timestamp in a batch header is too high. The
 * leader then caches the correct value for later lookups.
 */
export const maxCorrectedTimestamps = 10_000

/**
 * Memory for client-supplied data (subscriptions, assignments and offset metadata) in one group.
 * The group leader receives all of this data in one response.
 */
export const maxBytesPerGroup = 32 * 1024 * 1024

/**
 * The maximum length of a subscription's regular expression, in characters. A repetition such as
 * `a{100}` counts as if it were written out. The limit protects the event loop, which compiles the
 * expression. The time to match a topic name also grows in proportion to this length.
 */
export const maxPatternSize = 4_096

/**
 * The maximum number of groups whose configs one request may describe. The limit is needed because
 * a request may name groups that do not exist, and the response lists many configs for each.
 */
export const maxDescribedGroups = 1_000

/**
 * The maxBytes that a follower with a full disk requests. This value signals to the leader that the
 * follower cannot catch up. The leader still returns one batch.
 */
export const diskFullFetchBytes = 1
