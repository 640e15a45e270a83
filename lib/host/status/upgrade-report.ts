export { describeUpgrade, type UpgradeReport } from './status-report.js'
