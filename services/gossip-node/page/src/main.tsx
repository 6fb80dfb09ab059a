/** Starts the page. */
import { render } from 'preact';
import { App } from './app.tsx';
import { takeToken } from './token.ts';

// A pasted address may differ only in its token or its election.
addEventListener('hashchange', () => location.reload());
render(<App token={takeToken()} />, document.body);
