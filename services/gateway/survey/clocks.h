/*
 * survey/clocks.h - finds the machines whose clocks differ from the others'. Pure.
 */
#ifndef PK_SURVEY_CLOCKS_H
#define PK_SURVEY_CLOCKS_H

#include <jansson.h>
#include <stdint.h>

#define CLOCKS_TOLERANCE_S 10
/* paddock-node answers this without a certificate, so it answers even when its clock makes it refuse ours. */
#define CLOCKS_TARGET      "/v1/authorities"

/* Notes in `machine` how far the field Date of its answer is from `now_s`. A NULL or malformed date is ignored. */
void clocks_note(json_t *machine, const char *date, int64_t now_s);
/* Sets "clock_problem" in each element of the array whose noted clock is far from the median. The text lacks its
 * subject: "is 8 h ahead of ...". If the clocks form two halves, the half that agrees with the observer is right. */
void clocks_judge(json_t *machines);

#endif
