#!/usr/bin/env node
// This file is committed instead of built, because npm links programs during the installation, before any build.
import { ended } from '../dist/main.js';

await ended;
