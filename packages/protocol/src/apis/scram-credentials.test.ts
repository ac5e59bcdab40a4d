// Golden bytes of DescribeUserScramCredentials and AlterUserScramCredentials.

import { requestGoldens, responseGoldens } from '../testing/golden.ts'
import { AlterUserScramCredentials } from './alter-user-scram-credentials.ts'
import { DescribeUserScramCredentials } from './describe-user-scram-credentials.ts'

requestGoldens(DescribeUserScramCredentials, { users: [{ name: 'a' }] }, { 0: '02 02 "a" 00 00' })
requestGoldens(DescribeUserScramCredentials, { users: null }, { 0: '00 00' })

responseGoldens(
  DescribeUserScramCredentials,
  {
    throttleTimeMs: 9,
    errorCode: 0,
    errorMessage: null,
    results: [
      {
        user: 'a',
        errorCode: 91,
        errorMessage: 'no',
        credentialInfos: [{ mechanism: 1, iterations: 4_096 }],
      },
    ],
  },
  { 0: '00000009 0000 00 02 02 "a" 005b 03 "no" 02 01 00001000 00 00 00' },
)

requestGoldens(
  AlterUserScramCredentials,
  {
    deletions: [{ name: 'a', mechanism: 1 }],
    upsertions: [
      {
        name: 'b',
        mechanism: 2,
        iterations: 4_096,
        salt: Uint8Array.of(1, 2),
        saltedPassword: Uint8Array.of(3),
      },
    ],
    klammDeclared: [],
  },
  { 0: '02 02 "a" 01 00 02 02 "b" 02 00001000 03 0102 02 03 00 00' },
)

responseGoldens(
  AlterUserScramCredentials,
  { throttleTimeMs: 9, results: [{ user: 'a', errorCode: 0, errorMessage: null }] },
  { 0: '00000009 02 02 "a" 0000 00 00 00' },
)
