// The bodies of the job store's requests and responses, which travel as JSON; see
// docs/reference/job-store.md. Times are in ms since the epoch, and durations in ms. Optional
// fields are left out, never null.

export * from './job-claims.ts'
export * from './job-failures.ts'
export * from './job-fields.ts'
export * from './job-operations.ts'
export * from './job-queries.ts'
export * from './job-steps.ts'

/** The message of an error that follows the append. Clients compare it, so it must not change. */
export const mayNotBeCommitted = 'the change of the job store may not be committed'
