/* include_events.h: includes the event list.  The compiler looks for a quoted name first beside the file that includes it, so this
 * file has a folder of its own: in log/, a user's "events.def" would mean log/events.def.  No include guard. */
#include DSDN_EVENTS_DEF
