// A fake group coordinator whose methods are supplied by the test.

import type { GroupService } from '../../coordinator/group/group-service.ts'

/** Methods that are not given fail the test when they are called. */
export function fakeGroups(methods: Partial<GroupService>): GroupService {
  return methods as GroupService
}
