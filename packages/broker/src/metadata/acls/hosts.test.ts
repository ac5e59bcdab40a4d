import { expect, test } from 'vitest'
import { problemWithHost } from './hosts.ts'

test.each(['*', '127.0.0.1', '::1', '10.0.0.0/8', 'fd00::/8'])('%s is a valid ACL host', host => {
  expect(problemWithHost(host)).toBeUndefined()
})

test.each(['', 'localhost', '10.0.0.0/33', '10.0.0.*'])('"%s" is not a valid ACL host', host => {
  expect(problemWithHost(host)).toContain('must be an IP address')
})
