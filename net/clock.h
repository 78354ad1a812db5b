/* clock.h: the two clocks of a program, in ms. */
#ifndef DSDN_NET_CLOCK_H
#define DSDN_NET_CLOCK_H

#include <stdint.h>

uint64_t clock_ticks(void); /* nobody sets it: for pauses */
uint64_t clock_time(void);  /* since 1970: for what others read */

/* clock_sleep is for code without a loop.  A signal may end it early. */
void clock_sleep(uint32_t ms);

#endif
