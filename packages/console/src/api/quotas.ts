// Client quotas. Each limit applies to every broker separately.

/** A user, a client id, both, or an IP address. Null selects the default quota of that type. */
export interface QuotaEntity {
  readonly user?: string | null | undefined
  readonly clientId?: string | null | undefined
  readonly ip?: string | null | undefined
}

/** GET /api/v1/quotas?search=&page=&pageSize= -> Page<Quota> */
export interface Quota {
  readonly entity: QuotaEntity
  /** By name, such as `producer_byte_rate`. */
  readonly limits: Readonly<Record<string, number>>
}

/** PATCH /api/v1/quotas. Null removes a limit, and limits that are not listed are unchanged. */
export interface AlterQuotaRequest {
  readonly entity: QuotaEntity
  readonly limits: Readonly<Record<string, number | null>>
}
