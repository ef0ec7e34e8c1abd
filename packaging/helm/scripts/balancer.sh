#!/bin/bash
exec millrace cluster balance --throttle "$THROTTLE" --interval "$INTERVAL" --lost-after "$LOST_AFTER" --disk-limit "$DISK_LIMIT"
