// Golden bytes of DescribeAcls, CreateAcls and DeleteAcls.

import { requestGoldens, responseGoldens } from '../testing/golden.ts'
import { CreateAcls } from './create-acls.ts'
import { DeleteAcls } from './delete-acls.ts'
import { DescribeAcls } from './describe-acls.ts'

const filter = {
  resourceTypeFilter: 2,
  resourceNameFilter: 't',
  patternTypeFilter: 4,
  principalFilter: null,
  hostFilter: '*',
  operation: 3,
  permissionType: 1,
}
const filterV0 = '02 0001 "t" ffff 0001 "*" 03 01'
const filterV1 = '02 0001 "t" 04 ffff 0001 "*" 03 01'
const filterV2 = '02 02 "t" 04 00 02 "*" 03 01 00'

requestGoldens(DescribeAcls, filter, { 0: filterV0, 1: filterV1, 2: filterV2, 3: filterV2 })

const acl = { principal: 'User:a', host: '*', operation: 4, permissionType: 3 }
const aclV1 = '0006 "User:a" 0001 "*" 04 03'
const aclV2 = '07 "User:a" 02 "*" 04 03 00'

responseGoldens(
  DescribeAcls,
  {
    throttleTimeMs: 9,
    errorCode: 54,
    errorMessage: 'no',
    resources: [{ resourceType: 2, resourceName: 't', patternType: 4, acls: [acl] }],
  },
  {
    0: `00000009 0036 0002 "no" 00000001 02 0001 "t" 00000001 ${aclV1}`,
    1: `00000009 0036 0002 "no" 00000001 02 0001 "t" 04 00000001 ${aclV1}`,
    2: `00000009 0036 03 "no" 02 02 02 "t" 04 02 ${aclV2} 00 00`,
    3: `00000009 0036 03 "no" 02 02 02 "t" 04 02 ${aclV2} 00 00`,
  },
)

requestGoldens(
  CreateAcls,
  { creations: [{ resourceType: 2, resourceName: 't', resourcePatternType: 3, ...acl }] },
  {
    0: `00000001 02 0001 "t" ${aclV1}`,
    1: `00000001 02 0001 "t" 03 ${aclV1}`,
    2: `02 02 02 "t" 03 ${aclV2} 00`,
    3: `02 02 02 "t" 03 ${aclV2} 00`,
  },
)

responseGoldens(
  CreateAcls,
  { throttleTimeMs: 9, results: [{ errorCode: 54, errorMessage: null }] },
  { 1: '00000009 00000001 0036 ffff', 2: '00000009 02 0036 00 00 00' },
)

requestGoldens(
  DeleteAcls,
  { filters: [filter] },
  { 0: `00000001 ${filterV0}`, 1: `00000001 ${filterV1}`, 2: `02 ${filterV2} 00` },
)

const matching = { resourceType: 2, resourceName: 't', patternType: 3, ...acl }

responseGoldens(
  DeleteAcls,
  {
    throttleTimeMs: 9,
    filterResults: [
      {
        errorCode: 0,
        errorMessage: null,
        matchingAcls: [{ errorCode: 54, errorMessage: 'no', ...matching }],
      },
    ],
  },
  {
    0: `00000009 00000001 0000 ffff 00000001 0036 0002 "no" 02 0001 "t" ${aclV1}`,
    1: `00000009 00000001 0000 ffff 00000001 0036 0002 "no" 02 0001 "t" 03 ${aclV1}`,
    2: `00000009 02 0000 00 02 0036 03 "no" 02 02 "t" 03 ${aclV2} 00 00`,
  },
)
