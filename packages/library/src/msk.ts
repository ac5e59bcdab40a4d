// `klamm/msk`: the API of Amazon MSK, for AWS's SDKs and tools.

export * from '@klamm/msk'
