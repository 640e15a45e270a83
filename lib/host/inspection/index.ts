/** What a peer loads at the first scrape, or for the first list of the admin page. */
export { answerList } from './lists.ts'
export { workReadings } from './work-readings.ts'
