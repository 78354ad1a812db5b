/* terminal_width.h: with --wrap=ioctl, COLUMNS in a command line is the width of standard error. */
#ifndef DSDN_TESTS_TERMINAL_WIDTH_H
#define DSDN_TESTS_TERMINAL_WIDTH_H

#include "tests/support/command_lines.h"

#include <sys/ioctl.h>

INSTEAD(int, ioctl, (int fd, unsigned long request, ...))
{
    va_list rest;
    va_start(rest, request);
    void *argument = va_arg(rest, void *);
    va_end(rest);
    if (fd != STDERR_FILENO || request != TIOCGWINSZ || !getenv("COLUMNS"))
        return __real_ioctl(fd, request, argument);
    *(struct winsize *)argument = (struct winsize){.ws_col = (unsigned short)scripted("COLUMNS")};
    return 0;
}

#endif
