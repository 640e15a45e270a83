export type { AutopilotReport } from './status-report.js'
