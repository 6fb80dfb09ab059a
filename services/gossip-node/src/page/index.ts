/** The server side of the page: its files, and the stream of events that it shows. */
export type { LabTarget } from '@herald/page/contract';
export { createAskElector } from './ask-elector.ts';
export type { LabStep } from './overview.ts';
export { addPageRoutes } from './page-routes.ts';
export type { PageMember, PageOptions } from './page-routes.ts';
