// Strangers with free names send long first posts to large groups, whose other members never sign.

/** @import * as client from "@conclave/client" */

/**
 * A function for `Member.run`. Each name invites `victim` to one group for each list of `absent` members. Resolves when every name
 * has signed its own posts, so these are at the backend.
 * @param {client.Endpoint} _ @param {{ url: string, victim: string, names: number, absent: string[][] }} options
 * @param {typeof client} theClientPackage
 */
export const leaveFirstPosts = async (_, { url, victim, names, absent }, { Endpoint }) => {
  for (let number = 0; number < names; number += 1) {
    const stranger = await Endpoint.open({ url, name: `${victim}-quitter-${number}` });
    for (const others of absent) stranger.send(`group:${victim},${others.join()}`, "x".repeat(32_000)).catch(() => {});
    for await (const _ of stranger.events()) {
      if (stranger.state.posts.filter(({ signedBy }) => signedBy.length > 0).length === absent.length) break;
    }
    await stranger.close();
  }
};
