// The scenarios that `npm test` simulates without a bug. `npm run suite -- sim` runs any number of
// others.

/** They include every load: transactions, share consumers, queues, and none of these. */
export const shortRunSeedCount = 10

export const shortRunFaultsMs = 15_000
