/** The landing page's script. */

// In release 0.1 the demo was at this address, and people have bookmarks of their agents.
if (new URLSearchParams(location.search).has("agent")) location.replace(`/demo/${location.search}${location.hash}`);
