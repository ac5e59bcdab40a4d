// `klamm/testing`: a cluster for an application's tests.

export * from '@klamm/testing'
export * from '@klamm/testing/find-bugs'
