/** The names that the deployed service and its callers share. */
export const election = 'payments';
export const payPath = '/bench.Payments/Pay';
