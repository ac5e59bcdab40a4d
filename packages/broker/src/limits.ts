// Every bound of the broker, with its unit and its reason. Nothing that a peer or a client sends
// makes a queue, a buffer or a wait grow past one of these.

/**
 * Upper bound on socket.request.max.bytes, fetch.max.bytes and replica.fetch.*.bytes: a batch
 * that was accepted has to fit into a frame between brokers, with the rest of its response.
 */
export const maxConfiguredFrameBytes = 200 * 1024 * 1024

/** Largest frame between brokers: a fetch response of many partitions with large batches. */
export const maxPeerFrameBytes = 256 * 1024 * 1024

/** Requests of one connection that may be in progress; more, and its socket is not read. */
export const maxRequestsInFlightPerConnection = 128

/**
 * Bytes of requests over all connections of clients of one broker, received or in progress; more,
 * and connections with large ones are not read. Used when queued.max.request.bytes is not set.
 */
export const maxClientRequestBytes = 256 * 1024 * 1024

/**
 * Bytes of requests that a connection may hold although all memory for requests is used up: most
 * requests are smaller, and those never wait for large ones.
 */
export const freeRequestBytesPerConnection = 64 * 1024

/**
 * Bytes of requests that have their memory before they have come, so that they are read to where
 * they stay: of one, which is twice what producers send at most by default, and over all clients.
 */
export const advancedRequestBytes = { each: 2 * 1024 * 1024, all: 16 * 1024 * 1024 } as const

/**
 * Bytes of answers read for clients and not taken by them yet, over all connections of one broker;
 * beyond this a fetch gets one batch, beyond twice as much it waits.
 */
export const maxClientAnswerBytes = 256 * 1024 * 1024

/**
 * How long the event loop works for requests of clients in one turn, in ms, before heartbeats,
 * followers and other clients have theirs. One request that takes longer is not interrupted.
 */
export const clientTurnMs = 5

/** Bytes of clients' requests that one broker has sent to the controller and not got answers to. */
export const maxForwardedBytes = 64 * 1024 * 1024

/** Bytes of requests of one connection that may be in progress before its socket is paused. */
export const maxRequestBytesInFlightPerConnection = 64 * 1024 * 1024

/**
 * Between brokers the sender bounds the number of requests, see `maxPeerRequestsInFlight`, and what
 * is large among them, see `maxForwardedBytes`: raft messages come over the same connection, and
 * requests may wait for just those. Here is a bound for senders that do not.
 */
export const maxPeerRequestBytesInFlight = 256 * 1024 * 1024

/**
 * Response bytes that may wait for one slow reader, or behind a request that is not answered yet;
 * more, and its requests are not read until it has taken what it asked for.
 */
export const maxResponseBytesQueuedPerConnection = 32 * 1024 * 1024

/**
 * Connections that may be open at once on the client listeners of one broker, whatever
 * max.connections allows: each takes some memory although it does nothing.
 */
export const maxConnections = 20_000

/** How long a new connection of a client may take to send its first request, in ms. */
export const firstRequestTimeoutMs = 30_000

/** How long a client may take from its connection to the end of its login, in ms. */
export const loginTimeoutMs = 10_000

/**
 * How long a client may leave its answers untaken while others want the memory, in ms. A consumer
 * that is busy for longer than that connects again.
 */
export const stalledReaderMs = 10_000

/** Requests waiting for an answer from one other broker. */
export const maxPeerRequestsInFlight = 10_000

/** Bytes that may wait to be sent to one other broker; more are lost, as with its connection. */
export const maxPeerBytesQueued = 256 * 1024 * 1024

/**
 * After how long without a byte from a broker that owes one it is asked whether it is there, and
 * after how long it is taken for dead, in ms. A line that is cut says nothing for minutes.
 */
export const peerSilenceMs = 3_000
export const peerDeadMs = 10_000

/** How long connecting to another broker may take, in ms. */
export const peerConnectTimeoutMs = 3_000

/**
 * Bytes appended and not yet durable, over all logs of a broker, above which clients' appends are
 * refused and nothing more is asked of leaders. The store takes twice as much, for the answers that
 * are under way then, and for what coordinators append.
 */
export const maxBytesWaitingForDisk = 256 * 1024 * 1024

/**
 * Work on records that runs on the event loop, as bytes of decompressed output: for one batch, and
 * for all requests in one iteration. The rest goes to the record worker. 4 MiB take about 10 ms.
 */
export const inlineRecordBytes = {
  perTask: 4 * 1024 * 1024,
  perIteration: 8 * 1024 * 1024,
  /** With less than this left, a timer restores the allowance for the next iteration. */
  refillBelow: 7 * 1024 * 1024,
} as const

/**
 * Bytes that one request may decompress, plus `decompressionCredit`. Its remaining partitions get a
 * retriable error.
 */
export const maxDecompressedBytesPerRequest = 256 * 1024 * 1024

/** Added to that budget so that large ordinary requests fit: for Produce, and for ListOffsets. */
export const decompressionCredit = { perRequestByte: 32, perPartition: 1024 * 1024 } as const

/**
 * After this time, in ms, a request starts no more work on records; the client retries the rest.
 */
export const maxRecordWorkMs = 30_000

/**
 * Bytes of produced batches that wait for validation, over all connections, closed ones included;
 * further batches that would have to wait get a retriable error. Each counts with some overhead.
 */
export const maxQueuedProduceBytes = 256 * 1024 * 1024
export const queuedBatchOverheadBytes = 2 * 1024

/** Batches per partition whose false max timestamp the leader remembers; about 50 bytes each. */
export const maxCorrectedTimestamps = 10_000

/**
 * What groups keep in memory because clients have said so, over all that one broker coordinates:
 * subscriptions, assignments, what is written beside offsets. Nobody else gets a say beyond it.
 */
export const maxGroupsBytes = 256 * 1024 * 1024

/** The same of one group. Its leader is told all of it in one answer. */
export const maxBytesPerGroup = 32 * 1024 * 1024

/** Partitions in fetch sessions of clients, over all of a broker: some hundred bytes each. */
export const maxFetchSessionPartitions = 500_000

/** Groups whose configs one request may ask for: they need not exist, and each has many. */
export const maxDescribedGroups = 1_000

/**
 * A follower without room asks for no more than this, by which its leader knows that it cannot
 * catch up. One batch comes all the same.
 */
export const noRoomBytes = 1
