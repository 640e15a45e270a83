/** The program's argument. */
export const plan: unknown

/** Resolves when the operating system has the message. It then arrives even if this process is killed. */
export function report(message: unknown): Promise<void>

/** Answers the parent's orders, also those that it has sent earlier. An order that throws ends the process. */
export function takeOrders(orders: object): void
