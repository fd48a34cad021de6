// A TypeDoc plugin that lets the search find an item by its qualified name, such as `Endpoint.excerpt`. TypeDoc itself
// indexes only the last part of each name.

/** @import { Application } from "typedoc" */
import { IndexEvent } from "typedoc";

/** @param {Application} app */
export function load(app) {
  app.renderer.on(IndexEvent.PREPARE_INDEX, (event) => {
    event.searchFieldWeights.qualifiedName = 1;
    for (const [at, reflection] of event.searchResults.entries())
      event.searchFields[at].qualifiedName = reflection.getFriendlyFullName();
  });
}
