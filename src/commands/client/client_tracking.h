// CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO. clients/tracking.h has what they switch.
#pragma once

#include "command_api/command.h"

namespace cobnut {

void cmd_client_tracking(Context& cx, Args args);
void cmd_client_caching(Context& cx, Args args);
void cmd_client_getredir(Context& cx, Args args);
void cmd_client_trackinginfo(Context& cx, Args args);

}  // namespace cobnut
