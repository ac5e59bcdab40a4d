// @klamm/cluster/provision-internal: what the MSK API needs besides the public provisioning entry.

export { checkedConfig } from '../config/config-names.ts'
export { isLoopback } from '../config/listeners.ts'
export { parseYamlDocument } from '../config/yaml/document.ts'
export { validationError } from '../config/yaml/validation-error.ts'
export { valuesOf } from '../config/yaml/values.ts'
export { TemporaryDirectory } from '../directory/temporary-directory.ts'
export { checkProvision } from './spec.ts'
export type { TopicArgument, TopicRequestName, TopicValue } from './supervisor/topic-requests.ts'
