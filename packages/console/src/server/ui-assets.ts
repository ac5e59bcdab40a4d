// The files of the console's page. There are none yet: the console serves only its API.

export interface Asset {
  readonly type: string
  readonly body: Uint8Array<ArrayBuffer>
  readonly etag: string
}

export async function loadAssets(): Promise<ReadonlyMap<string, Asset>> {
  return new Map()
}
