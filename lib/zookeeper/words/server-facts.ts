export type { ServerFacts, ServerLists } from '../../host/status/server-facts.js'
