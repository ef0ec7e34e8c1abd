// One function per API, each in a file of its own named NN_api_name.cc; the head of that file lists the
// versions and what each changed. A handler owns the Call and answers it exactly once. Each file
// includes the messages that it uses.
#pragma once

#include "broker/call.h"

namespace millrace::wire {
struct AddOffsetsToTxnRequest;
struct AddPartitionsToTxnRequest;
struct AddRaftVoterRequest;
struct AlterClientQuotasRequest;
struct AlterConfigsRequest;
struct AlterPartitionReassignmentsRequest;
struct AlterReplicaLogDirsRequest;
struct AlterShareGroupOffsetsRequest;
struct AlterUserScramCredentialsRequest;
struct ApiVersionsRequest;
struct ApiVersionsResponse;
struct ConsumerGroupDescribeRequest;
struct ConsumerGroupHeartbeatRequest;
struct CreateAclsRequest;
struct CreateDelegationTokenRequest;
struct CreatePartitionsRequest;
struct CreateTopicsRequest;
struct DeleteAclsRequest;
struct DeleteGroupsRequest;
struct DeleteRecordsRequest;
struct DeleteShareGroupOffsetsRequest;
struct DeleteShareGroupStateRequest;
struct DeleteTopicsRequest;
struct DescribeAclsRequest;
struct DescribeClientQuotasRequest;
struct DescribeClusterRequest;
struct DescribeConfigsRequest;
struct DescribeDelegationTokenRequest;
struct DescribeGroupsRequest;
struct DescribeLogDirsRequest;
struct DescribeProducersRequest;
struct DescribeQuorumRequest;
struct DescribeShareGroupOffsetsRequest;
struct DescribeTopicPartitionsRequest;
struct DescribeTransactionsRequest;
struct DescribeUserScramCredentialsRequest;
struct ElectLeadersRequest;
struct EndTxnRequest;
struct ExpireDelegationTokenRequest;
struct FetchRequest;
struct FindCoordinatorRequest;
struct GetTelemetrySubscriptionsRequest;
struct HeartbeatRequest;
struct IncrementalAlterConfigsRequest;
struct InitProducerIdRequest;
struct InitializeShareGroupStateRequest;
struct JoinGroupRequest;
struct LeaveGroupRequest;
struct ListConfigResourcesRequest;
struct ListGroupsRequest;
struct ListOffsetsRequest;
struct ListPartitionReassignmentsRequest;
struct ListTransactionsRequest;
struct MetadataRequest;
struct OffsetCommitRequest;
struct OffsetDeleteRequest;
struct OffsetFetchRequest;
struct OffsetForLeaderEpochRequest;
struct ProduceRequest;
struct PushTelemetryRequest;
struct ReadShareGroupStateRequest;
struct ReadShareGroupStateSummaryRequest;
struct RemoveRaftVoterRequest;
struct RenewDelegationTokenRequest;
struct ShareAcknowledgeRequest;
struct ShareFetchRequest;
struct ShareGroupDescribeRequest;
struct ShareGroupHeartbeatRequest;
struct StreamsGroupDescribeRequest;
struct StreamsGroupHeartbeatRequest;
struct SyncGroupRequest;
struct TxnOffsetCommitRequest;
struct UnregisterBrokerRequest;
struct UpdateFeaturesRequest;
struct WriteShareGroupStateRequest;
struct WriteTxnMarkersRequest;
}  // namespace millrace::wire

namespace millrace::broker {

void handle(Call call, wire::ProduceRequest& request);
void handle(Call call, wire::FetchRequest& request);
void handle(Call call, wire::ListOffsetsRequest& request);
void handle(Call call, wire::MetadataRequest& request);
void handle(Call call, wire::OffsetCommitRequest& request);
void handle(Call call, wire::OffsetFetchRequest& request);
void handle(Call call, wire::FindCoordinatorRequest& request);
void handle(Call call, wire::JoinGroupRequest& request);
void handle(Call call, wire::HeartbeatRequest& request);
void handle(Call call, wire::LeaveGroupRequest& request);
void handle(Call call, wire::StreamsGroupHeartbeatRequest& request);
void handle(Call call, wire::StreamsGroupDescribeRequest& request);
void handle(Call call, wire::SyncGroupRequest& request);
void handle(Call call, wire::ConsumerGroupDescribeRequest& request);
void handle(Call call, wire::ConsumerGroupHeartbeatRequest& request);
void handle(Call call, wire::DescribeGroupsRequest& request);
void handle(Call call, wire::ListGroupsRequest& request);
void handle(Call call, wire::ApiVersionsRequest& request);
void handle(Call call, wire::CreateTopicsRequest& request);
void handle(Call call, wire::DeleteTopicsRequest& request);
void handle(Call call, wire::DeleteRecordsRequest& request);
void handle(Call call, wire::InitProducerIdRequest& request);
void handle(Call call, wire::OffsetForLeaderEpochRequest& request);
void handle(Call call, wire::AddOffsetsToTxnRequest& request);
void handle(Call call, wire::AddPartitionsToTxnRequest& request);
void handle(Call call, wire::EndTxnRequest& request);
void handle(Call call, wire::TxnOffsetCommitRequest& request);
void handle(Call call, wire::WriteTxnMarkersRequest& request);
void handle(Call call, wire::DescribeTransactionsRequest& request);
void handle(Call call, wire::ListTransactionsRequest& request);
void handle(Call call, wire::DescribeAclsRequest& request);
void handle(Call call, wire::CreateAclsRequest& request);
void handle(Call call, wire::DeleteAclsRequest& request);
void handle(Call call, wire::CreateDelegationTokenRequest& request);
void handle(Call call, wire::RenewDelegationTokenRequest& request);
void handle(Call call, wire::ExpireDelegationTokenRequest& request);
void handle(Call call, wire::DescribeDelegationTokenRequest& request);
void handle(Call call, wire::DescribeClientQuotasRequest& request);
void handle(Call call, wire::AlterClientQuotasRequest& request);
void handle(Call call, wire::DescribeUserScramCredentialsRequest& request);
void handle(Call call, wire::AlterUserScramCredentialsRequest& request);
void handle(Call call, wire::DescribeConfigsRequest& request);
void handle(Call call, wire::AlterConfigsRequest& request);
void handle(Call call, wire::AlterReplicaLogDirsRequest& request);
void handle(Call call, wire::DescribeLogDirsRequest& request);
void handle(Call call, wire::CreatePartitionsRequest& request);
void handle(Call call, wire::DeleteGroupsRequest& request);
void handle(Call call, wire::IncrementalAlterConfigsRequest& request);
void handle(Call call, wire::OffsetDeleteRequest& request);
void handle(Call call, wire::DescribeClusterRequest& request);
void handle(Call call, wire::DescribeProducersRequest& request);
void handle(Call call, wire::GetTelemetrySubscriptionsRequest& request);
void handle(Call call, wire::PushTelemetryRequest& request);
void handle(Call call, wire::ListConfigResourcesRequest& request);
void handle(Call call, wire::DescribeTopicPartitionsRequest& request);
void handle(Call call, wire::ShareGroupHeartbeatRequest& request);
void handle(Call call, wire::ShareGroupDescribeRequest& request);
void handle(Call call, wire::ShareFetchRequest& request);
void handle(Call call, wire::ShareAcknowledgeRequest& request);
void handle(Call call, wire::InitializeShareGroupStateRequest& request);
void handle(Call call, wire::ReadShareGroupStateRequest& request);
void handle(Call call, wire::WriteShareGroupStateRequest& request);
void handle(Call call, wire::DeleteShareGroupStateRequest& request);
void handle(Call call, wire::ReadShareGroupStateSummaryRequest& request);
void handle(Call call, wire::DescribeShareGroupOffsetsRequest& request);
void handle(Call call, wire::AlterShareGroupOffsetsRequest& request);
void handle(Call call, wire::DeleteShareGroupOffsetsRequest& request);
void handle(Call call, wire::RemoveRaftVoterRequest& request);
void handle(Call call, wire::AddRaftVoterRequest& request);
void handle(Call call, wire::UnregisterBrokerRequest& request);
void handle(Call call, wire::UpdateFeaturesRequest& request);
void handle(Call call, wire::DescribeQuorumRequest& request);
void handle(Call call, wire::ListPartitionReassignmentsRequest& request);
void handle(Call call, wire::AlterPartitionReassignmentsRequest& request);
void handle(Call call, wire::ElectLeadersRequest& request);

/// The reply to an ApiVersions request of an unknown version; it is sent in the v0 layout.
wire::ApiVersionsResponse unsupported_api_versions();

}  // namespace millrace::broker
